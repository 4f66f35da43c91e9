import { PageService } from "@admin/page_pb";
import { Box, Button, Group, NativeSelect, SimpleGrid, Stack, TextInput } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { notifyError, useEnvironment } from "@/client/calls";
import { call } from "@/client/transport";
import { useEditor } from "@/editor/context";
import { TextField } from "@/editor/fields";
import { isObject, parseObject } from "@/editor/json";
import { CodeEditor } from "@/editor/lazy";
import { FormDialog } from "@/ui/dialogs";
import { Preview } from "./Preview";
import { isDescription, type TreePage } from "./tree";

/** The title and the source of a page in each of its languages, and its revisions. */
export function Content({ page }: { page: TreePage }): ReactNode {
  const { document, set, isReadOnly } = useEditor();
  const [chosen, setChosen] = useState("");
  const [isAdding, setIsAdding] = useState(false);
  const languages = Object.keys(isObject(document.translations) ? document.translations : {});
  const language = languages.includes(chosen) ? chosen : "";
  const at = language ? ["translations", language] : [];
  const add = (values: FormData) => {
    const added = String(values.get("language")).toLowerCase();
    if (!languages.includes(added)) set(["translations", added], {});
    setChosen(added);
    setIsAdding(false);
  };
  const editor = (
    <CodeEditor
      key={language}
      label="Content"
      path={[...at, "content"]}
      language={isDescription(page.type) ? "yaml" : "text"}
    />
  );
  return (
    <Stack gap="sm">
      <Group align="flex-end" gap="xs">
        <Box flex="1 1 200px">
          <TextField path={[...at, "title"]} label="Title" placeholder={page.title} />
        </Box>
        <NativeSelect
          label="Language"
          data={[{ value: "", label: "Original" }, ...languages]}
          value={language}
          onChange={(event) => setChosen(event.currentTarget.value)}
        />
        {!isReadOnly && (
          <Button variant="default" onClick={() => (language ? set(at, undefined) : setIsAdding(true))}>
            {language ? "Remove translation" : "Add translation"}
          </Button>
        )}
        {page.stored.revisions.length > 1 && !isReadOnly && <Revisions page={page} />}
      </Group>
      {isDescription(page.type) && editor}
      {(page.type === "markdown" || page.type === "asciidoc") && (
        <SimpleGrid cols={isReadOnly ? 1 : 2}>
          {editor}
          {!isReadOnly && <Preview page={page} language={language} />}
        </SimpleGrid>
      )}
      {isAdding && (
        <FormDialog title="Add translation" action="Add" onSubmit={add} onClose={() => setIsAdding(false)}>
          <TextInput
            name="language"
            label="Language code"
            description="Two letters, such as fr"
            pattern="[A-Za-z]{2}"
            required
            data-autofocus
          />
        </FormDialog>
      )}
    </Stack>
  );
}

/** Loads an earlier revision into the editor. Saving it makes a new one. */
function Revisions({ page }: { page: TreePage }): ReactNode {
  const [{ set }, environment] = [useEditor(), useEnvironment()];
  const load = async (revision: bigint) => {
    const found = await call(PageService.method.getPageDocument, { page: page.id, revision }, environment);
    const { content, translations } = parseObject(found.document);
    set(["content"], content);
    set(["translations"], translations);
  };
  return (
    <NativeSelect
      label="Restore"
      data={[
        { value: "", label: "Choose a revision" },
        ...page.stored.revisions.map((revision, index) => ({
          value: String(revision),
          label: `Revision ${revision}${index === 0 ? " (current)" : ""}`,
        })),
      ]}
      value=""
      onChange={(event) => load(BigInt(event.currentTarget.value)).catch(notifyError)}
    />
  );
}
