/** The navigation between the pages of an API. */

import { NativeSelect, NavLink, Stack } from "@mantine/core";
import type { ReactNode } from "react";
import { Link, useMatch, useNavigate } from "react-router";
import { LinkTabs } from "@/ui/LinkTabs";
import { usePaths } from "@/ui/paths";
import { type API_PAGES, fullName } from "./pages";

interface Props {
  sections: typeof API_PAGES;
  /** The ID or the name of the API, as the URL has it. */
  segment: string;
}

function useCurrent({ sections }: Props) {
  const page = useMatch("/:environment/apis/:api/:page/*")?.params.page ?? "";
  return { page, section: sections.find(({ pages }) => pages.some(({ to }) => to === page)) };
}

export function PageLinks(props: Props): ReactNode {
  const [path, { section }] = [usePaths(), useCurrent(props)];
  return (
    <Stack component="nav" aria-label="API" gap={0} w={148} flex="none" pos="sticky" top={68}>
      {props.sections.map(({ title, pages }) => (
        <NavLink
          key={title}
          component={Link}
          to={path("apis", props.segment, pages[0]?.to ?? "")}
          aria-current={title === section?.title ? "page" : undefined}
          label={title}
          py={6}
          bdrs="md"
        />
      ))}
    </Stack>
  );
}

export function PageTabs(props: Props): ReactNode {
  const [path, { section }] = [usePaths(), useCurrent(props)];
  const tabs = section?.pages.map(({ label, to }) => ({ label, to: path("apis", props.segment, to) })) ?? [];
  return <LinkTabs label={`${section?.title} of the API`} tabs={tabs} />;
}

/** For a screen that has no room for the links beside the page. */
export function PageSelect(props: Props): ReactNode {
  const [path, navigate] = [usePaths(), useNavigate()];
  return (
    <NativeSelect
      aria-label="Page of the API"
      data={props.sections.flatMap(({ title, pages }) =>
        pages.map((page) => ({ label: fullName(title, page), value: page.to })),
      )}
      value={useCurrent(props).page}
      onChange={(event) => navigate(path("apis", props.segment, event.currentTarget.value))}
    />
  );
}
