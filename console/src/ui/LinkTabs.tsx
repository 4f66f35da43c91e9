import type { ReactNode } from "react";
import { NavLink } from "react-router";

/** Links between the pages of one menu entry; nothing if it has only one. */
export function LinkTabs({ label, tabs }: { label: string; tabs: { label: string; to: string }[] }): ReactNode {
  return (
    tabs.length > 1 && (
      <nav aria-label={label} className="link-tabs">
        {tabs.map((tab) => (
          <NavLink key={tab.to} to={tab.to}>
            {tab.label}
          </NavLink>
        ))}
      </nav>
    )
  );
}
