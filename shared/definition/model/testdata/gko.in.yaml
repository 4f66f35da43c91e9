# A comment that nobody keeps.
apiVersion: gravitee.io/v1alpha1
kind: ApiV4Definition
metadata:
  name: menu
  namespace: shops
  labels: {team: kitchen}
spec:
  contextRef: {name: dev}
  name: Menu
  version: "1.0"
  type: PROXY
  state: STOPPED
  listeners: &listeners
    - type: HTTP
      paths:
        - path: "/menu"
      entrypoints:
        - type: http-proxy
          qos: AUTO
  endpointGroups:
    - name: Default
      type: http-proxy
      endpoints:
        - name: Default proxy
          type: http-proxy
          configuration:
            target: https://menu.example.com
  resources:
    - ref: {name: cache, namespace: shops}
  plans:
    KeyLess:
      name: Free plan
      comment_required: true
      security:
        type: KEY_LESS
    gold-plan:
      name: Gold Plan
      status: STAGING
      security: {type: API_KEY}
  pages:
    folder: {name: folder, type: FOLDER, published: true}
    markdown:
      name: hello
      type: MARKDOWN
      parent: folder
      content: |
        Hello world!
        --
        This is *markdown*.
