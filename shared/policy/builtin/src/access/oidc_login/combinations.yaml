neverForwards: A session needs a login at a provider.
bad:
  - {reason: OIDC_LOGIN_REQUIRED}
