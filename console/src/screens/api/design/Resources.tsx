import { Button, Group, Menu, Paper, Stack, Text, Title } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { usePlugins } from "@/client/catalog";
import { useEditor } from "@/editor/context";
import { formatPath, listAt, textAt } from "@/editor/json";
import { Empty } from "@/ui/Empty";
import { PluginForm } from "./PluginForm";
import { DesignSection, Disclosure, Settings } from "./Settings";
import { NO_HELP, settingsOf } from "./setting";

const ofResource = settingsOf("resource");
const SETTINGS = [ofResource("name", "Name", { required: true }), ofResource("enabled", "Enabled", NO_HELP)];

export function Component(): ReactNode {
  const { document, set, isReadOnly } = useEditor();
  const [resources, plugins] = [listAt(document, "resources"), usePlugins("resource")];
  const add = (type: string) => {
    const names = resources.map((resource) => textAt(resource, "name"));
    let name = type;
    for (let count = 2; names.includes(name); count++) name = `${type}-${count}`;
    set(["resources", resources.length], { name, type, configuration: {} });
  };
  const menu = !isReadOnly && (
    <Menu position="bottom-start">
      <Menu.Target>
        <Button variant="default" size="xs" w="fit-content" leftSection={<IconPlus size={14} aria-hidden />}>
          Add resource
        </Button>
      </Menu.Target>
      <Menu.Dropdown>
        {plugins.map(({ id, title }) => (
          <Menu.Item key={id} onClick={() => add(id)}>
            {title || id}
          </Menu.Item>
        ))}
      </Menu.Dropdown>
    </Menu>
  );
  return (
    <DesignSection
      title="Resources"
      description="Caches, authorisation servers and user directories that policies use."
      path={["resources"]}
    >
      {resources.map((resource, index) => {
        const [path, type, name] = [["resources", index], textAt(resource, "type"), textAt(resource, "name")];
        const plugin = plugins.find(({ id }) => id === type);
        return (
          <Paper key={formatPath(path)} role="group" aria-label={`resource ${index + 1}`} withBorder p="sm">
            <Stack gap="sm">
              <Group justify="space-between" wrap="nowrap" align="flex-start">
                <div>
                  <Title order={3}>{plugin?.title || type}</Title>
                  <Text size="sm" c="dimmed">
                    {plugin?.description}
                  </Text>
                </div>
                {!isReadOnly && (
                  <Button
                    variant="default"
                    size="xs"
                    flex="none"
                    aria-label={`Remove ${name}`}
                    onClick={() => set(path, undefined)}
                  >
                    Remove
                  </Button>
                )}
              </Group>
              <Settings path={path} settings={SETTINGS} />
              <Disclosure title="Configuration" path={[...path, "configuration"]}>
                <PluginForm kind="resource" type={type} path={[...path, "configuration"]} />
              </Disclosure>
            </Stack>
          </Paper>
        );
      })}
      {resources.length > 0 ? menu : <Empty title="No resources">{menu}</Empty>}
    </DesignSection>
  );
}
