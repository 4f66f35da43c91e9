name: a
plans:
  - name: p
    name: q
