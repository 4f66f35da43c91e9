import "@mantine/spotlight/styles.css";
import { ApiService } from "@admin/api_pb";
import { ApplicationService } from "@admin/application_pb";
import { useMantineColorScheme } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { Spotlight, type SpotlightActionData, spotlight } from "@mantine/spotlight";
import { IconSearch } from "@tabler/icons-react";
import { type ReactNode, useEffect, useState } from "react";
import { useNavigate } from "react-router";
import { useRead } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { usePaths } from "@/ui/paths";
import { THEMES } from "./Header";
import type { Section } from "./navigation";

const RESULTS_MAX = 6;

/** Finds APIs and applications on the server, and screens and actions locally. */
export default function Palette({ sections, onClose }: { sections: Section[]; onClose(): void }): ReactNode {
  const [navigate, path, rights] = [useNavigate(), usePaths(), useRights("environment")];
  const { setColorScheme } = useMantineColorScheme();
  const [text, setText] = useState("");
  useEffect(() => spotlight.open(), []);
  const [query] = useDebouncedValue(text.trim(), 120);
  const search = { query, pageSize: RESULTS_MAX };
  const apis = useRead(ApiService.method.searchApis, search, { enabled: query !== "" });
  const applications = useRead(ApplicationService.method.searchApplications, search, { enabled: query !== "" });
  const go = (label: string, to: string, description?: string): SpotlightActionData => ({
    id: to,
    label,
    description,
    onClick: () => navigate(to),
  });
  const matches = ({ label = "" }: SpotlightActionData) => label.toLowerCase().includes(text.trim().toLowerCase());
  const commands = [
    ...(rights.may("API", "C") ? [go("Create an API", path("new-api")), go("Import an API", path("import-api"))] : []),
    ...THEMES.map(([id, label]) => ({
      id,
      label: `Use the ${label.toLowerCase()} theme`,
      onClick: () => setColorScheme(id),
    })),
  ];
  const groups = [
    {
      group: "Go to",
      actions: sections
        .flatMap((section) => section.destinations.map((to) => go(to.label, path(to.path))))
        .filter(matches),
    },
    {
      group: "APIs",
      actions: apis.data?.apis.map((api) => go(api.name, path("apis", api.id), api.entrypoints.join(", "))) ?? [],
    },
    {
      group: "Applications",
      actions: applications.data?.applications.map(({ id, name }) => go(name, path("applications", id))) ?? [],
    },
    { group: "Actions", actions: commands.filter(matches) },
  ].filter(({ actions }) => actions.length > 0);
  // Spotlight selects the first action when the text changes, which is before the server has responded.
  Object.assign(groups[0]?.actions[0] ?? {}, { "data-selected": true });
  return (
    <Spotlight
      onSpotlightClose={onClose}
      shortcut={null}
      attributes={{ content: { "aria-label": "Command palette" } }}
      actions={groups}
      filter={(_query, actions) => actions}
      query={text}
      onQueryChange={setText}
      styles={{ actionDescription: { opacity: 1, color: "inherit" } }}
      scrollable
      maxHeight={440}
      nothingFound={apis.isFetching || query !== text.trim() ? "Searching…" : "Nothing matches"}
      searchProps={{
        leftSection: <IconSearch size={18} aria-hidden />,
        placeholder: "Search APIs, applications and screens",
        "aria-label": "Search",
      }}
    />
  );
}
