import { Button, Paper, Stack, Text, TextInput, Title } from "@mantine/core";
import { useDebouncedCallback } from "@mantine/hooks";
import { CatalogueService, type Category } from "@portal/catalogue_pb";
import { IconSearch } from "@tabler/icons-react";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { useRead } from "@/client/calls";
import { pageNumber } from "@/screens/subscriptions/paging";
import { Pager } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { useUrlState } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { usePortal, useVisitor } from "../shell/context";
import { Container, useTitle } from "../shell/Screen";
import shell from "../shell/shell.module.css";
import { ApiCard } from "./ApiCard";
import classes from "./catalogue.module.css";

const PAGE_SIZE = 24;

export function Catalogue(): ReactNode {
  const { title, description } = usePortal();
  const [url, update] = useUrlState({ q: "", category: "", page: "1" });
  const categories = useRead(CatalogueService.method.listCategories, {}).data?.categories ?? [];
  const category = categories.find(({ key }) => key === url.category);
  const page = pageNumber(url.page);
  const request = { query: url.q, category: url.category, skip: (page - 1) * PAGE_SIZE, pageSize: PAGE_SIZE };
  const query = useRead(CatalogueService.method.searchApis, request, { keepPrevious: true });
  useTitle(category?.name ?? "APIs");
  return (
    <>
      <div className={classes.banner}>
        <Title order={1}>{title}</Title>
        <p>{description || "Find an API, read its documentation, and get access."}</p>
        <Search value={url.q} onChange={(q) => update({ q, page: "1" }, { replace: true })} />
      </div>
      <Container>
        <div className={categories.length > 0 ? shell.columns : undefined}>
          {categories.length > 0 && <Categories categories={categories} chosen={url.category} q={url.q} />}
          <Stack aria-busy={query.isPlaceholderData}>
            <div>
              <Title order={2}>{category?.name ?? "All APIs"}</Title>
              <Text size="sm" c="dimmed">
                {category?.description}
              </Text>
            </div>
            <QueryState query={query}>
              {({ apis, totalSize }) =>
                apis.length === 0 ? (
                  <NoApis isFiltered={Boolean(url.q || url.category || page > 1)} />
                ) : (
                  <>
                    <ul className={classes.cards} aria-label="APIs">
                      {apis.map((api) => (
                        <ApiCard key={api.id} api={api} />
                      ))}
                    </ul>
                    <Pager
                      page={page}
                      size={PAGE_SIZE}
                      total={totalSize}
                      onChange={(next) => update({ page: `${next}` })}
                    />
                  </>
                )
              }
            </QueryState>
          </Stack>
        </div>
      </Container>
    </>
  );
}

/** Reports its text after a pause in typing. */
function Search({ value, onChange }: { value: string; onChange(text: string): void }): ReactNode {
  const [typed, setTyped] = useState<string>();
  const report = useDebouncedCallback(onChange, 200);
  return (
    <TextInput
      type="search"
      size="md"
      maw={560}
      mx="auto"
      aria-label="Search APIs"
      placeholder="Search APIs"
      leftSection={<IconSearch size={18} aria-hidden />}
      value={typed ?? value}
      onBlur={() => {
        report.flush();
        setTyped(undefined);
      }}
      onChange={({ currentTarget }) => {
        setTyped(currentTarget.value);
        report(currentTarget.value);
      }}
    />
  );
}

function Categories({ categories, chosen, q }: { categories: Category[]; chosen: string; q: string }): ReactNode {
  const link = (category: string, content: ReactNode) => (
    <Link
      key={category}
      to={{ search: `${new URLSearchParams({ ...(q && { q }), ...(category && { category }) })}` }}
      className={shell.entry}
      aria-current={category === chosen || undefined}
      preventScrollReset
    >
      {content}
    </Link>
  );
  return (
    <nav aria-label="Categories" className={classes.categories}>
      {link("", "All APIs")}
      {categories.map(({ key, name, apiCount, pictureUrl }) =>
        link(
          key,
          <>
            {pictureUrl && <img src={pictureUrl} alt="" />}
            {name}{" "}
            <Text component="span" size="xs" c="dimmed" ml="auto">
              {apiCount}
            </Text>
          </>,
        ),
      )}
    </nav>
  );
}

function NoApis({ isFiltered }: { isFiltered: boolean }): ReactNode {
  const more = useVisitor() === undefined ? " More may be visible after you log in." : "";
  return (
    <Paper withBorder p="xl" role="status">
      {isFiltered ? (
        <Empty title="No API matches" description={`Try other words, or another category.${more}`}>
          <Button component={Link} to={{ search: "" }} variant="default">
            Show all APIs
          </Button>
        </Empty>
      ) : (
        <Empty title="No APIs yet" description={`Published APIs appear here.${more}`} />
      )}
    </Paper>
  );
}
