before:
  - policy: policy-assign-attributes
    configuration:
      attributes: [{name: gravitee.attribute.user.roles, value: "{#request.headers['X-Role'][0]}"}]
good:
  headers: {X-Role: reader}
bad:
  - {headers: {X-Role: visitor}, reason: RBAC_FORBIDDEN}
