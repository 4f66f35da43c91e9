import { MemberKind } from "@admin/member_pb";
import { SimpleGrid } from "@mantine/core";
import type { ReactNode } from "react";
import { useParams } from "react-router";
import { useRights } from "@/client/permissions";
import { Members } from "@/screens/members/Members";
import { Memberships } from "@/screens/members/Memberships";
import { Section } from "@/ui/Page";
import { ManifestPage } from "../manifests/ManifestPage";
import { GroupFields } from "./GroupFields";

export function Component(): ReactNode {
  const [{ name = "" }, rights] = [useParams(), useRights("organization")];
  return (
    <ManifestPage
      kind="user-group"
      manifestKind="Group"
      resource={name}
      list={["Groups", "groups"]}
      deletion="Its members lose the roles that they have through it. Plans and pages that exclude it open to them."
      denied={(action) => rights.denied("USER", action)}
    >
      <Section title="Settings">
        <SimpleGrid cols={{ base: 1, sm: 2 }}>
          <GroupFields />
        </SimpleGrid>
      </Section>
      <Members target={{ group: name }} />
      <Memberships kind={MemberKind.GROUP} name={name} />
    </ManifestPage>
  );
}
