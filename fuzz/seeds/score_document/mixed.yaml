a: &x {b: [1, 0x1f, "é\u00e9", ~], ? [k]: 'v'}
<<: *x
c: |+
  text
d:
- $ref: "#/a/b"
- !!str 1
- {"e": {"$ref": "#/d"}}
