import { type Media, MediaService } from "@admin/media_pb";
import { FileButton } from "@mantine/core";
import { IconUpload } from "@tabler/icons-react";
import { type ReactNode, useRef } from "react";
import { notifyError, useWrite } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { ActionButton } from "@/ui/ActionButton";
import { IMAGE_TYPES } from "./files";

const BYTES_MAX = 1 << 20;

interface Props {
  /** The ID of the API that gets the file; without one, the environment does. */
  api?: string;
  imagesOnly?: boolean;
  variant?: string;
  "aria-label"?: string;
  onUpload?(file: Media): void;
}

/** A button that uploads a file. */
export function MediaUpload({ api, imagesOnly, onUpload, ...button }: Props): ReactNode {
  const [reset, rights] = [useRef<() => void>(null), useRights(api ? { api } : "environment")];
  const write = useWrite(MediaService.method.uploadMedia, {
    success: ({ name }) => `${name} uploaded`,
    onSuccess: onUpload,
  });
  const upload = async (file: File) => {
    if (file.size > BYTES_MAX) throw new Error(`${file.name} is larger than 1 MiB.`);
    write.mutate({ api, name: file.name, content: new Uint8Array(await file.arrayBuffer()) });
  };
  return (
    <FileButton
      resetRef={reset}
      accept={imagesOnly ? IMAGE_TYPES.join() : undefined}
      // Without the reset, the same file could not be chosen again.
      onChange={(file) => file && void upload(file).catch(notifyError).finally(reset.current)}
    >
      {({ onClick }) => (
        <ActionButton
          leftSection={<IconUpload size={16} aria-hidden />}
          denied={rights.denied("DOCUMENTATION", "C")}
          loading={write.isPending}
          onClick={onClick}
          {...button}
        >
          Upload
        </ActionButton>
      )}
    </FileButton>
  );
}
