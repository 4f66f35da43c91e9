import { Alert, Anchor, Divider, Group, NativeSelect, Paper, Stack, Title } from "@mantine/core";
import type { Api, Attachment } from "@portal/catalogue_pb";
import { IconLanguage, IconPaperclip } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { Found } from "../shell/ErrorPages";
import { PageView } from "../viewers/PageView";
import classes from "./pages.module.css";
import { useLanguage, usePage } from "./reading";

/** One page of an API or of the portal, with its languages and attachments. */
export function Article({ api, id }: { api?: Api; id: string }): ReactNode {
  const [query, [wanted, choose]] = [usePage(api?.id ?? "", id, true), useLanguage()];
  return (
    <Paper component="article" withBorder p={{ base: "md", sm: "xl" }} aria-busy={query.isPlaceholderData}>
      <Found query={query} noun="page">
        {(page) => {
          const language = page.languages.includes(wanted) ? wanted : "";
          return (
            <Stack>
              {!page.published && <Alert color="yellow">This page is not published. Only its editors see it.</Alert>}
              {page.languages.length > 0 && (
                <NativeSelect
                  aria-label="Language"
                  size="xs"
                  className={classes.language}
                  pos="relative"
                  ml="auto"
                  leftSection={<IconLanguage size={16} aria-hidden />}
                  data={[{ value: "", label: "Original" }, ...page.languages.map(languageOption)]}
                  value={language}
                  onChange={(event) => choose(event.currentTarget.value)}
                />
              )}
              <div lang={language || undefined}>
                <PageView page={page} api={api} />
              </div>
              {page.attachments.length > 0 && <Attachments files={page.attachments} />}
            </Stack>
          );
        }}
      </Found>
    </Paper>
  );
}

/** Each language is named in itself. */
function languageOption(value: string) {
  const name = new Intl.DisplayNames(value, { type: "language" }).of(value) ?? value;
  return { value, label: name.charAt(0).toUpperCase() + name.slice(1) };
}

function Attachments({ files }: { files: Attachment[] }): ReactNode {
  return (
    <Stack component="section" aria-label="Attachments" gap="xs">
      <Divider mb="xs" />
      <Title order={2} size="h3">
        Attachments
      </Title>
      {files.map(({ name, url }) => (
        <Group key={name + url} gap={6} wrap="nowrap">
          <IconPaperclip size={16} style={{ flex: "none" }} aria-hidden />
          <Anchor href={url} download={name} size="sm" miw={0}>
            {name}
          </Anchor>
        </Group>
      ))}
    </Stack>
  );
}
