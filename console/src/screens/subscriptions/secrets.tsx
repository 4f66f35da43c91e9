import { Button, Group, Stack, Text } from "@mantine/core";
import { modals } from "@mantine/modals";
import { Copyable } from "@/ui/values";

/** Shows the secret of a response, if it has one. The dialog outlasts a change of the screen. */
export function showSecret({ apiKey, signingSecret }: { apiKey?: string; signingSecret?: string }): void {
  const value = apiKey || signingSecret;
  if (!value) return;
  const [noun, usage] = apiKey
    ? ["API key", "HTTP clients send it in the header X-Gravitee-Api-Key; for Kafka clients it is the password."]
    : ["signing secret", "The receiver verifies the header webhook-signature with it."];
  const id = modals.open({
    title: `New ${noun}`,
    size: "lg",
    closeOnClickOutside: false,
    children: (
      <Stack>
        <Text size="sm">
          <strong>Copy it now: it is not shown again.</strong> {usage}
        </Text>
        <Copyable label={noun} value={value} />
        <Group justify="flex-end">
          <Button onClick={() => modals.close(id)}>Done</Button>
        </Group>
      </Stack>
    ),
  });
}
