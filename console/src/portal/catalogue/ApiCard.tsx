import { Badge, Group, Text, ThemeIcon, Title } from "@mantine/core";
import type { Api } from "@portal/catalogue_pb";
import { IconApi, IconBolt, IconTopologyStar3 } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { usePaths } from "../paths";
import classes from "./catalogue.module.css";
import { firstParagraph } from "./description";
import { typeName } from "./names";

const LABELS_MAX = 4;

export function ApiCard({ api }: { api: Api }): ReactNode {
  const path = usePaths();
  const Icon = { message: IconBolt, native: IconTopologyStar3 }[api.type] ?? IconApi;
  return (
    <li className={classes.card}>
      <Group gap="sm" wrap="nowrap">
        <ThemeIcon variant="light" size={42}>
          <Icon size={24} aria-hidden />
        </ThemeIcon>
        <div>
          <Title order={3}>
            <Link to={path("apis", api.id)}>{api.name}</Link>
          </Title>
          <Text size="xs" c="dimmed">
            {typeName(api)}
            {api.version && ` · Version ${api.version}`}
          </Text>
        </div>
      </Group>
      <Text size="sm" c="dimmed" lineClamp={3}>
        {firstParagraph(api.descriptionHtml) || api.description}
      </Text>
      <Group gap={4} mt="auto">
        {[...new Set(api.labels)].slice(0, LABELS_MAX).map((label) => (
          <Badge key={label} color="gray" miw={0}>
            {label}
          </Badge>
        ))}
      </Group>
    </li>
  );
}
