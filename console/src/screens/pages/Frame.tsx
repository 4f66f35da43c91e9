import { Paper, Stack } from "@mantine/core";
import type { ReactNode } from "react";
import { Page, Section } from "@/ui/Page";

interface Props {
  /** Whether it is inside the screen of an API, which has the main heading. */
  inApi: boolean;
  title: string;
  description?: ReactNode;
  actions: ReactNode;
  children: ReactNode;
}

/** The heading and the card of a documentation screen. */
export function Frame({ inApi, children, ...heading }: Props): ReactNode {
  if (inApi) return <Section {...heading}>{children}</Section>;
  return (
    <Page {...heading}>
      <Paper withBorder p="md">
        <Stack gap="sm">{children}</Stack>
      </Paper>
    </Page>
  );
}
