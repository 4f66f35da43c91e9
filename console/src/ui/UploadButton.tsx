import { FileButton } from "@mantine/core";
import { IconUpload } from "@tabler/icons-react";
import { type ReactNode, useRef } from "react";
import { notifyError } from "@/client/calls";
import { ActionButton } from "@/ui/ActionButton";

/** The limit of a page, which is the largest. */
const BYTES_MAX = 4 << 20;

interface Props {
  denied?: string | false;
  loading?: boolean;
  onText(text: string, fileName: string): void;
  children: ReactNode;
}

async function read(file: File): Promise<string> {
  if (file.size > BYTES_MAX) throw new Error(`${file.name} is larger than 4 MiB.`);
  const bytes = new Uint8Array(await file.arrayBuffer());
  const encoding = { 255: "utf-16le", 254: "utf-16be" }[bytes[0] ?? 0] ?? "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes).replaceAll("\r\n", "\n");
  } catch {
    throw new Error(`${file.name} cannot be read: save it as UTF-8.`);
  }
}

/** Reads a text file that the user chooses. */
export function UploadButton({ onText, ...button }: Props): ReactNode {
  const reset = useRef<() => void>(null);
  const choose = (file: File | null) => {
    // So that the same file can be chosen again after an edit.
    if (file)
      void read(file)
        .then((text) => onText(text, file.name), notifyError)
        .finally(reset.current);
  };
  return (
    <FileButton resetRef={reset} onChange={choose}>
      {({ onClick }) => (
        <ActionButton
          variant="default"
          leftSection={<IconUpload size={16} aria-hidden />}
          onClick={onClick}
          {...button}
        />
      )}
    </FileButton>
  );
}
