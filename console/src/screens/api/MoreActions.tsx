import { Button, Menu } from "@mantine/core";
import { IconChevronDown } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { useRights } from "@/client/permissions";
import { CopyDialog } from "./CopyDialog";
import type { ApiContext } from "./context";
import { PromoteDialog } from "./deployments/PromoteDialog";
import { useReleaseDialogs } from "./deployments/release";

/** Copies an API, in its environment or to another. */
export function MoreActions({ api, rights, draft }: ApiContext): ReactNode {
  const [[{ release }, open], environment] = [useReleaseDialogs(), useRights("environment")];
  if (!rights.may("GATEWAY_DEFINITION", "R")) return null;
  const close = () => open({ release: "" }, { replace: true });
  return (
    <>
      <Menu position="bottom-end" withInitialFocusPlaceholder={false}>
        <Menu.Target>
          <Button variant="default" rightSection={<IconChevronDown size={14} aria-hidden />}>
            More
          </Button>
        </Menu.Target>
        <Menu.Dropdown>
          <Menu.Item disabled={!environment.may("API", "C")} onClick={() => open({ release: "copy" })}>
            Copy
          </Menu.Item>
          <Menu.Item disabled={!rights.may("DEFINITION", "U")} onClick={() => open({ release: "promote" })}>
            Promote to another environment
          </Menu.Item>
        </Menu.Dropdown>
      </Menu>
      {release === "copy" && <CopyDialog api={api} document={draft.stored.document} onClose={close} />}
      {release === "promote" && <PromoteDialog api={api} onClose={close} />}
    </>
  );
}
