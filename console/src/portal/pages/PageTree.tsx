import { Badge, Box, Button } from "@mantine/core";
import type { Page } from "@portal/catalogue_pb";
import { IconList } from "@tabler/icons-react";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import shell from "../shell/shell.module.css";
import classes from "./pages.module.css";

interface Props {
  pages: Page[];
  current: string | undefined;
  to(id: string): string;
}

/** On a narrow screen it is behind a button. */
export function PageTree({ pages, current, to }: Props): ReactNode {
  const [isOpen, setIsOpen] = useState(false);
  const children = Map.groupBy(pages, ({ parentId }) => parentId);
  const list = (parent: string): ReactNode => (
    <ul>
      {children.get(parent)?.map(({ id, title, type, published }) => (
        <li key={id}>
          {type === "folder" ? (
            <details open>
              <summary>{title}</summary>
              {list(id)}
            </details>
          ) : (
            <Link
              to={to(id)}
              className={shell.entry}
              aria-current={id === current ? "page" : undefined}
              onClick={() => setIsOpen(false)}
            >
              {title}
              {!published && <Badge color="yellow">Draft</Badge>}
            </Link>
          )}
        </li>
      ))}
    </ul>
  );
  if (pages.length === 0) return <div />;
  return (
    <nav aria-label="Pages" className={classes.tree}>
      <Button
        hiddenFrom="sm"
        variant="default"
        fullWidth
        leftSection={<IconList size={16} aria-hidden />}
        aria-expanded={isOpen}
        onClick={() => setIsOpen(!isOpen)}
      >
        Contents
      </Button>
      <Box visibleFrom={isOpen ? undefined : "sm"} mt={{ base: "xs", sm: 0 }}>
        {list("")}
      </Box>
    </nav>
  );
}
