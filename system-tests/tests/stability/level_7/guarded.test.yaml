apiVersion: tidegate/v2
kind: Test
metadata: {name: guarded}
spec:
  api: Guarded
  cases:
    - name: serves staff
      plan: Partners
      request:
        method: POST
        path: /guarded/7?page=2
        headers: {X-Organization: staff, X-Group: staff, X-Api: staff}
        json: {item: tea}
      upstream: {status: 201, json: {id: 7}}
      repeat: 2
      expectEarlier: {status: 201}
      expect:
        status: 201
        jsonPaths: {$.id: 7}
        upstream: {calls: 1, method: POST, path: /guarded/7, query: {page: '2'}, bodyContains: [tea]}
    - name: fails without a header
      request: {path: /guarded, headers: {X-Organization: staff, X-Api: staff}}
      expect: {status: 403, upstream: {calls: 0}}
