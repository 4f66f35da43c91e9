import type { Permission } from "@/client/names";
/** The areas of the console, for the side bar, the command palette and the shortcuts. */

import {
  type Icon,
  IconAlertHexagon,
  IconApi,
  IconApps,
  IconBell,
  IconBook2,
  IconCategory,
  IconChartLine,
  IconChartPie,
  IconChecklist,
  IconFileText,
  IconGauge,
  IconHistory,
  IconKey,
  IconLayoutDashboard,
  IconListSearch,
  IconPhoto,
  IconRosetteDiscountCheck,
  IconRouter,
  IconRuler2,
  IconServer2,
  IconShieldLock,
  IconSpeakerphone,
  IconStack2,
  IconStack3,
  IconUser,
  IconUsersGroup,
  IconWorld,
} from "@tabler/icons-react";
import { useRights } from "@/client/permissions";

export interface Destination {
  label: string;
  /** Below the environment. */
  path: string;
  icon: Icon;
  /** The key that opens it after `g`. */
  key?: string;
  /** The permission to read, without which it is hidden. */
  needs?: ["organization" | "environment", Permission];
}

export interface Section {
  title?: string;
  destinations: Destination[];
}

const SECTIONS: Section[] = [
  {
    destinations: [
      { label: "Overview", path: "", icon: IconLayoutDashboard, key: "o" },
      { label: "APIs", path: "apis", icon: IconApi, key: "a" },
      { label: "Applications", path: "applications", icon: IconApps, key: "p" },
      { label: "Reviews", path: "reviews", icon: IconChecklist, key: "r" },
      { label: "Scores", path: "scores", icon: IconRosetteDiscountCheck, key: "s" },
    ],
  },
  {
    title: "Traffic",
    destinations: [
      { label: "Analytics", path: "analytics", icon: IconChartLine, key: "t", needs: ["environment", "PLATFORM"] },
      { label: "Logs", path: "logs", icon: IconListSearch, needs: ["environment", "PLATFORM"] },
      { label: "Dashboards", path: "dashboards", icon: IconChartPie, key: "d" },
      { label: "Alerts", path: "alerts", icon: IconAlertHexagon, needs: ["environment", "ALERT"] },
    ],
  },
  {
    title: "Shared",
    destinations: [
      {
        label: "Policy groups",
        path: "policy-groups",
        icon: IconStack2,
        needs: ["environment", "SHARED_POLICY_GROUP"],
      },
      { label: "Dictionaries", path: "dictionaries", icon: IconBook2, needs: ["environment", "DICTIONARY"] },
      { label: "Categories", path: "categories", icon: IconCategory },
      { label: "Portal pages", path: "documentation", icon: IconFileText, needs: ["environment", "DOCUMENTATION"] },
      { label: "Media", path: "media", icon: IconPhoto, needs: ["environment", "DOCUMENTATION"] },
      { label: "Rulesets", path: "rulesets", icon: IconRuler2, needs: ["environment", "QUALITY_RULE"] },
      { label: "Notifiers", path: "notifiers", icon: IconBell, needs: ["environment", "NOTIFICATION"] },
      { label: "Broadcast", path: "broadcast", icon: IconSpeakerphone, needs: ["environment", "MESSAGE"] },
    ],
  },
  {
    title: "Infrastructure",
    destinations: [
      { label: "Edges", path: "edges", icon: IconRouter, key: "e", needs: ["environment", "INSTANCE"] },
      { label: "Cluster", path: "cluster", icon: IconServer2, key: "c", needs: ["organization", "INSTALLATION"] },
      { label: "Quotas", path: "quotas", icon: IconGauge, key: "q", needs: ["environment", "INSTANCE"] },
    ],
  },
  {
    title: "Administration",
    destinations: [
      { label: "Users", path: "users", icon: IconUser, key: "u", needs: ["organization", "USER"] },
      { label: "Groups", path: "groups", icon: IconUsersGroup, needs: ["organization", "USER"] },
      { label: "Roles", path: "roles", icon: IconShieldLock, needs: ["organization", "ROLE"] },
      { label: "Tokens", path: "tokens", icon: IconKey },
      { label: "Environments", path: "environments", icon: IconStack3, needs: ["organization", "ENVIRONMENT"] },
      { label: "Portal", path: "portal", icon: IconWorld, needs: ["environment", "SETTINGS"] },
      { label: "Audit log", path: "audit", icon: IconHistory, key: "l", needs: ["environment", "AUDIT"] },
    ],
  },
];

/** Returns the sections with the destinations that the caller may read. */
export function useNavigation(): Section[] {
  const rights = { organization: useRights("organization"), environment: useRights("environment") };
  const isShown = ({ needs }: Destination) =>
    !needs || rights[needs[0]].may(needs[1], "R") || (needs[1] === "AUDIT" && rights.organization.may("AUDIT", "R"));
  const sections = SECTIONS.map((section) => ({ ...section, destinations: section.destinations.filter(isShown) }));
  return sections.filter((section) => section.destinations.length > 0);
}
