import type { ReactNode } from "react";
import { useRights } from "@/client/permissions";
import { TextField } from "@/editor/fields";
import { ListPage } from "@/screens/admin/ListPage";
import { CreateDialog } from "@/screens/admin/manifests/CreateDialog";
import { Thumbnail } from "@/screens/media/Thumbnail";
import { usePaths } from "@/ui/paths";
import { NONE, Status } from "@/ui/values";
import { useCategories } from "./categories";

export function Component(): ReactNode {
  const path = usePaths();
  return (
    <ListPage
      title="Categories"
      description="They group APIs in lists and in the portal. An API chooses its own under General."
      noun="category"
      plural="categories"
      query={useCategories()}
      rowKey={({ id }) => id}
      searched={({ name, key, description }) => [name, key, description]}
      columns={[
        { title: "Name", cell: ({ name }) => name, to: ({ id }) => path("categories", id) },
        { title: "Key", cell: ({ key }) => key },
        { title: "Description", cell: ({ description }) => description || NONE },
        { title: "Picture", cell: ({ picture }) => (picture ? <Thumbnail hash={picture} /> : NONE) },
        { title: "Order", cell: ({ order }) => order },
        {
          title: "Portal",
          cell: ({ isHidden }) => <Status tone={isHidden ? "off" : "ok"}>{isHidden ? "Hidden" : "Shown"}</Status>,
        },
        {
          title: "APIs",
          cell: () => "Show APIs",
          to: ({ key }) => `${path("apis")}?${new URLSearchParams({ category: key })}`,
        },
      ]}
      denied={useRights("environment").denied("CATEGORY", "C")}
      dialog={(onClose) => (
        <CreateDialog kind="Category" area="categories" template={{}} onClose={onClose}>
          <TextField path={["key"]} label="Key" placeholder="Made from the name" />
          <TextField path={["description"]} label="Description" />
        </CreateDialog>
      )}
    />
  );
}
