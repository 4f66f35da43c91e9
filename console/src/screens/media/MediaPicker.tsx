import { MediaService } from "@admin/media_pb";
import { Group, NativeSelect } from "@mantine/core";
import type { ReactNode } from "react";
import { useRead } from "@/client/calls";
import { isImage } from "./files";
import { MediaUpload } from "./MediaUpload";
import { Thumbnail } from "./Thumbnail";

interface Props {
  label: string;
  /** The ID of an API, whose files are offered beside those of the environment, and which gets uploads. */
  api?: string;
  imagesOnly?: boolean;
  /** A hash; empty for none. */
  value: string;
  disabled?: boolean;
  error?: string;
  onChange(file: { hash: string; name: string } | null): void;
}

/** Chooses one of the first 500 stored files, or uploads one. */
export function MediaPicker({ label, api, imagesOnly, value, disabled, error, onChange }: Props): ReactNode {
  const stored = useRead(MediaService.method.listMedia, { api, shared: true, pageSize: 500 }).data?.media ?? [];
  // The API and the environment may have the same file.
  const files = new Map(stored.filter((file) => !imagesOnly || isImage(file)).map((file) => [file.hash, file]));
  const chosen = files.get(value);
  const choose = (file?: { hash: string; name: string }) =>
    onChange(file ? { hash: file.hash, name: file.name } : null);
  return (
    <Group gap="xs" align="flex-end" wrap="nowrap">
      {value && <Thumbnail hash={imagesOnly || (chosen && isImage(chosen)) ? value : undefined} />}
      <NativeSelect
        label={label}
        flex={1}
        miw={0}
        disabled={disabled}
        error={error}
        data={[
          { value: "", label: "None" },
          ...Array.from(files.values(), ({ hash, name }) => ({ value: hash, label: name })),
          ...(value && !chosen ? [value] : []),
        ]}
        value={value}
        onChange={(event) => choose(files.get(event.currentTarget.value))}
      />
      {!disabled && (
        <MediaUpload
          api={api}
          imagesOnly={imagesOnly}
          variant="default"
          aria-label={`Upload: ${label}`}
          onUpload={choose}
        />
      )}
    </Group>
  );
}
