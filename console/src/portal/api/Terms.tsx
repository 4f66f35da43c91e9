import { Checkbox, Paper } from "@mantine/core";
import type { Plan } from "@portal/catalogue_pb";
import { type ReactNode, useState } from "react";
import { Section } from "@/ui/Page";
import { QueryState } from "@/ui/QueryState";
import classes from "../pages/pages.module.css";
import { usePage } from "../pages/reading";
import { PageView } from "../viewers/PageView";

/** Reads the terms of a plan. An acceptance holds only while the page and revision that were shown are current. */
export function useTerms(api: string, { termsPageId }: Plan) {
  const query = usePage(api, termsPageId);
  const [ticked, setTicked] = useState<{ pageId: string; revision: bigint }>();
  const shown = query.data && { pageId: query.data.id, revision: query.data.revision };
  return {
    query,
    accepted: ticked?.pageId === shown?.pageId && ticked?.revision === shown?.revision ? ticked : undefined,
    setAccepted: (isAccepted: boolean) => setTicked(isAccepted ? shown : undefined),
  };
}

export function Terms({ query, accepted, setAccepted }: ReturnType<typeof useTerms>): ReactNode {
  return (
    <Section title="Terms and conditions">
      <QueryState query={query}>
        {(page) => (
          <>
            <Paper
              withBorder
              p="md"
              bg="gray.0"
              className={classes.terms}
              mah={320}
              style={{ overflowY: "auto" }}
              tabIndex={0}
              role="group"
              aria-label={page.title}
            >
              <PageView page={page} />
            </Paper>
            <Checkbox
              label={`I accept these terms and conditions (revision\u00a0${page.revision})`}
              required
              checked={accepted !== undefined}
              onChange={(event) => setAccepted(event.currentTarget.checked)}
            />
          </>
        )}
      </QueryState>
    </Section>
  );
}
