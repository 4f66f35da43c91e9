import { SubscriptionService } from "@admin/subscription_pb";
import { Button, Group, NativeSelect, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { type ReactNode, useState } from "react";
import { useParams } from "react-router";
import { useRead } from "@/client/calls";
import { useApi } from "@/screens/api/context";
import { ActionButton } from "@/ui/ActionButton";
import { DataTable, Pager } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { usePaths, useUrlState } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { SUBSCRIPTION_COLUMNS } from "./columns";
import { ApplicationSelect } from "./inputs";
import { pageNumber } from "./paging";
import { acceptsSubscriptions, SubscribeDialog } from "./SubscribeDialog";
import { STATUSES } from "./states";

const PAGE_SIZE = 25;
const UNFILTERED = { status: "", plan: "", application: "", page: "1" };

export function Component(): ReactNode {
  const { api, rights } = useApi();
  const [path, { api: segment = api.id }] = [usePaths(), useParams()];
  const [url, update] = useUrlState({ ...UNFILTERED, dialog: "" });
  // A key is a secret, so this filter stays out of the URL.
  const [typedKey, setKey] = useState("");
  const [key] = useDebouncedValue(typedKey.trim(), 200);
  const page = pageNumber(url.page);
  const query = useRead(
    SubscriptionService.method.searchSubscriptions,
    {
      api: api.id,
      plans: [url.plan].filter(Boolean),
      applications: [url.application].filter(Boolean),
      statuses: STATUSES.filter(({ label }) => label.toLowerCase() === url.status).map(({ status }) => status),
      key,
      skip: (page - 1) * PAGE_SIZE,
      pageSize: PAGE_SIZE,
    },
    { keepPrevious: true },
  );
  const to = (id: string) => path("apis", segment, "subscriptions", id);
  const hasPlans = api.plans.some(acceptsSubscriptions);
  const select = (name: "status" | "plan", label: string, all: string, data: { value: string; label: string }[]) => (
    <NativeSelect
      aria-label={label}
      w={130}
      data={[{ value: "", label: all }, ...data]}
      value={url[name]}
      onChange={(event) => update({ [name]: event.currentTarget.value, page: "1" })}
    />
  );
  const clear = () => {
    setKey("");
    update(UNFILTERED);
  };
  const empty =
    url.status || url.plan || url.application || key || page > 1 ? (
      <Empty title="No subscription matches">
        <Button variant="default" onClick={clear}>
          Clear filters
        </Button>
      </Empty>
    ) : (
      <Empty title="No subscriptions yet" description="An application needs one for every plan that is not keyless.">
        {!hasPlans && rights.may("PLAN", "R") && (
          <ActionButton variant="default" to={path("apis", segment, "plans")}>
            Publish a plan
          </ActionButton>
        )}
      </Empty>
    );
  return (
    <Section
      title="Subscriptions"
      description="Changes reach edges within a second, without a deployment."
      actions={
        <ActionButton
          denied={rights.denied("SUBSCRIPTION", "C") ?? (!hasPlans && "No published plan takes subscriptions")}
          onClick={() => update({ dialog: "subscribe" })}
        >
          New subscription
        </ActionButton>
      }
    >
      <Group gap="xs">
        {select(
          "status",
          "Status",
          "Any status",
          STATUSES.map(({ label }) => ({ value: label.toLowerCase(), label })),
        )}
        {select(
          "plan",
          "Plan",
          "Any plan",
          api.plans.map(({ id, name }) => ({ value: id, label: name })),
        )}
        <ApplicationSelect
          aria-label="Application"
          placeholder="Any application"
          w={160}
          value={url.application}
          onChange={(application) => update({ application, page: "1" })}
        />
        <TextInput
          type="search"
          aria-label="API key or its ID"
          placeholder="API key or its ID"
          autoComplete="off"
          flex="1 1 120px"
          maw={300}
          value={typedKey}
          onChange={(event) => {
            setKey(event.currentTarget.value);
            if (page > 1) update({ page: "1" });
          }}
        />
      </Group>
      <QueryState query={query}>
        {({ subscriptions, totalSize }) => (
          <>
            <DataTable
              label="Subscriptions"
              rows={subscriptions}
              rowKey={({ id }) => id}
              empty={empty}
              columns={[
                {
                  title: "Application",
                  cell: (row) => row.applicationName || row.applicationId,
                  to: ({ id }) => to(id),
                },
                ...SUBSCRIPTION_COLUMNS,
              ]}
            />
            <Pager page={page} size={PAGE_SIZE} total={totalSize} onChange={(next) => update({ page: String(next) })} />
          </>
        )}
      </QueryState>
      {url.dialog === "subscribe" && (
        <SubscribeDialog api={api} to={to} onClose={() => update({ dialog: "" }, { replace: true })} />
      )}
    </Section>
  );
}
