import { Button, type ButtonProps, Tooltip } from "@mantine/core";
import type { ReactNode } from "react";
import { Link } from "react-router";

interface Props extends ButtonProps {
  /** Why it cannot be used. It then stays focusable, and shows the reason. */
  denied?: string | false;
  to?: string;
  type?: "submit";
  onClick?(): unknown;
  "aria-label"?: string;
}

/** A button or link for an action that needs a permission or a state. */
export function ActionButton({ denied, to, type, onClick, ...props }: Props): ReactNode {
  if (denied) {
    return (
      <Tooltip label={denied}>
        <Button {...props} data-disabled aria-disabled />
      </Tooltip>
    );
  }
  return to ? (
    <Button {...props} component={Link} to={to} />
  ) : (
    <Button {...props} type={type} onClick={() => onClick?.()} />
  );
}
