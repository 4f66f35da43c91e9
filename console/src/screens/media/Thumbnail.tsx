import { Center } from "@mantine/core";
import { IconFile } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { useEnvironment } from "@/client/calls";
import { mediaUrl } from "./files";

/** A small view of the image `hash`; without one, the symbol of a file. */
export function Thumbnail({ hash }: { hash: string | undefined }): ReactNode {
  const environment = useEnvironment();
  return (
    <Center w={36} h={36} flex="none" c="dimmed">
      {hash ? (
        <img src={mediaUrl(environment, hash)} alt="" loading="lazy" style={{ maxWidth: 36, maxHeight: 36 }} />
      ) : (
        <IconFile size={22} aria-hidden />
      )}
    </Center>
  );
}
