import { PageService } from "@admin/page_pb";
import { NativeSelect, TextInput } from "@mantine/core";
import type { ReactNode } from "react";
import { useNavigate } from "react-router";
import { useWrite } from "@/client/calls";
import { FormDialog } from "@/ui/dialogs";
import { PAGE_TYPES, type PageTree, titlePath } from "./tree";

/** The least that is valid. */
function firstContent(type: string, title: string): string {
  const info = `info:\n  title: ${JSON.stringify(title)}\n  version: "1"\n`;
  if (type === "openapi") return `openapi: 3.1.0\n${info}paths: {}\n`;
  return type === "asyncapi" ? `asyncapi: 3.0.0\n${info}` : "";
}

export function NewPageDialog({
  tree,
  isFolder,
  onClose,
}: {
  tree: PageTree;
  isFolder: boolean;
  onClose(): void;
}): ReactNode {
  const navigate = useNavigate();
  const write = useWrite(PageService.method.createPage, {
    inlineError: true,
    onSuccess: ({ id }) => navigate(tree.to(isFolder ? "" : id), { replace: true }),
  });
  const submit = (values: FormData) => {
    const [title, type] = [String(values.get("title")), String(values.get("type") ?? "folder")];
    const page = { api: tree.api, title, type, parent: values.get("parent"), content: firstContent(type, title) };
    write.mutate({ document: JSON.stringify(page) });
  };
  const folders = tree.query.data?.filter(({ type }) => type === "folder") ?? [];
  return (
    <FormDialog
      title={isFolder ? "New folder" : "New page"}
      action="Create"
      write={write}
      onSubmit={submit}
      onClose={onClose}
    >
      <TextInput name="title" label="Title" required data-autofocus />
      {!isFolder && (
        <NativeSelect
          name="type"
          label="Type"
          data={Array.from(PAGE_TYPES, ([value, label]) => ({ value, label })).filter(
            ({ value }) => value !== "folder",
          )}
        />
      )}
      <NativeSelect
        name="parent"
        label="Folder"
        data={[
          { value: "", label: "None" },
          ...folders.map((folder) => ({ value: folder.id, label: titlePath(folder) })),
        ]}
      />
    </FormDialog>
  );
}
