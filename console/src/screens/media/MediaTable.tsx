import { type Media, MediaService } from "@admin/media_pb";
import { Anchor, Button, CopyButton, Group, Stack, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { useEnvironment, useRead, useWrite } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { formatBytes } from "@/screens/cluster/format";
import { ActionButton } from "@/ui/ActionButton";
import { type Column, DataTable, Pager } from "@/ui/DataTable";
import { confirm } from "@/ui/dialogs";
import { Empty } from "@/ui/Empty";
import { useUrlState } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { NONE, Time } from "@/ui/values";
import { isImage, mediaUrl } from "./files";
import { Thumbnail } from "./Thumbnail";

const PAGE_SIZE = 25;
const PAGE_MAX = 1_000;

/** The files of one API; without one, all that the caller may read. */
export function MediaTable({ api }: { api?: string }): ReactNode {
  const [view, update] = useUrlState({ page: "1" });
  const page = Math.min(Math.max(Number.parseInt(view.page, 10) || 1, 1), PAGE_MAX);
  const request = { api, skip: (page - 1) * PAGE_SIZE, pageSize: PAGE_SIZE };
  const query = useRead(MediaService.method.listMedia, request, { keepPrevious: true });
  const columns: Column<Media>[] = [
    { title: "Name", cell: (file) => <Name file={file} /> },
    ...(api ? [] : [{ title: "API", cell: (file: Media) => file.apiName || NONE }]),
    { title: "Type", cell: (file) => file.contentType },
    { title: "Size", align: "right", cell: (file) => formatBytes(file.size) },
    { title: "Uses", align: "right", cell: (file) => file.useCount },
    { title: "Uploaded", cell: (file) => <Time ms={file.createdMs} /> },
    { title: "", cell: (file) => <Actions file={file} /> },
  ];
  return (
    <QueryState query={query}>
      {({ media, totalSize, usedBytes, limitBytes }) => (
        <Stack gap="sm">
          <Text size="sm" c="dimmed">
            The environment uses {formatBytes(usedBytes)} of {formatBytes(limitBytes)}.
          </Text>
          <DataTable
            label="Files"
            rows={media}
            rowKey={(file) => `${file.hash}/${file.apiId}`}
            columns={columns}
            empty={<Empty title="No files" description="Upload images and attachments of up to 1 MiB." />}
          />
          <Pager page={page} size={PAGE_SIZE} total={totalSize} onChange={(next) => update({ page: String(next) })} />
        </Stack>
      )}
    </QueryState>
  );
}

function Name({ file }: { file: Media }): ReactNode {
  const url = mediaUrl(useEnvironment(), file.hash);
  return (
    <Group gap="xs" wrap="nowrap">
      <Thumbnail hash={isImage(file) ? file.hash : undefined} />
      <Anchor href={url} target="_blank" size="sm" fw={500} style={{ overflowWrap: "anywhere" }}>
        {file.name}
      </Anchor>
    </Group>
  );
}

function Actions({ file }: { file: Media }): ReactNode {
  const [environment, rights] = [useEnvironment(), useRights(file.apiId ? { api: file.apiId } : "environment")];
  const remove = useWrite(MediaService.method.deleteMedia, { success: `${file.name} deleted` });
  const ask = () =>
    confirm({
      title: `Delete ${file.name}?`,
      message: "Links to it stop working.",
      action: "Delete",
      onConfirm: () => remove.mutate({ api: file.apiId, hash: file.hash }),
    });
  return (
    <Group gap="xs" wrap="nowrap" justify="flex-end">
      <CopyButton value={mediaUrl(environment, file.hash)}>
        {({ copied, copy }) => (
          <Button variant="default" size="compact-sm" aria-label={`Copy link of ${file.name}`} onClick={copy}>
            {copied ? "Copied" : "Copy link"}
          </Button>
        )}
      </CopyButton>
      <ActionButton
        variant="default"
        size="compact-sm"
        aria-label={`Delete ${file.name}`}
        denied={
          rights.denied("DOCUMENTATION", "D") ?? (file.useCount > 0 && "A page, a category or the portal uses it")
        }
        loading={remove.isPending}
        onClick={ask}
      >
        Delete
      </ActionButton>
    </Group>
  );
}
