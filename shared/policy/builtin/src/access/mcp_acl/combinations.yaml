bad:
  - {tool: drop_order, reason: MCP_ACCESS_DENIED}
