interface Scope {
  label: string;
  /** The built-in role that has every permission of the scope. */
  fullRole: string;
  /** Whether sharding tags can confine its roles. */
  hasTags: boolean;
  /** What each permission covers. Gravitee's others are accepted, but have no effect. */
  effects: Record<string, string>;
}

export const SCOPES: Record<string, Scope> = {
  ORGANIZATION: {
    label: "Organisation",
    fullRole: "ORGANIZATION:ADMIN",
    hasTags: false,
    effects: {
      AUDIT: "The audit log of all environments",
      ENVIRONMENT: "Environments",
      INSTALLATION: "The state of the cluster, its findings and metrics",
      POLICIES: "The flows of the organisation",
      ROLE: "Roles",
      USER: "Users, groups, and memberships other than in APIs and applications",
      USER_TOKEN: "The tokens of other users",
    },
  },
  ENVIRONMENT: {
    label: "Environment",
    fullRole: "ENVIRONMENT:ADMIN",
    hasTags: true,
    effects: {
      ALERT: "All alerts",
      API: "Creating APIs",
      APPLICATION: "Creating applications",
      AUDIT: "The audit log",
      DASHBOARD: "Changing custom dashboards; every user may read them",
      DICTIONARY: "Dictionaries",
      GATEWAY: "Gateways and routes",
      INSTANCE: "Edges and quota counters",
      MESSAGE: "Broadcasts to its members",
      NOTIFICATION: "All notifiers",
      PLATFORM: "The environment's analytics and logs, of the APIs that the user may see",
      SETTINGS: "The settings of reviews and of the portal, and its certificates",
      SHARED_POLICY_GROUP: "Shared policy groups",
      TAG: "Sharding tags",
    },
  },
  API: {
    label: "API",
    fullRole: "API:PRIMARY_OWNER",
    hasTags: true,
    effects: {
      ALERT: "Its alerts",
      ANALYTICS: "Its analytics and Kafka connections",
      AUDIT: "Its audit log",
      DEFINITION: "Finding it (read); editing, deploying and debugging it (update); deleting it",
      GATEWAY_DEFINITION: "Reading its whole definition, which editing needs too",
      HEALTH: "Its health checks",
      LOG: "Its logs, with headers and payloads",
      MEMBER: "Its members",
      MESSAGE: "Broadcasts to its subscribers",
      NOTIFICATION: "Its notifiers",
      PLAN: "Its plans",
      REVIEWS: "Accepting and rejecting its drafts",
      SUBSCRIPTION: "Its subscriptions and keys",
    },
  },
  APPLICATION: {
    label: "Application",
    fullRole: "APPLICATION:PRIMARY_OWNER",
    hasTags: false,
    effects: {
      ANALYTICS: "Its analytics",
      DEFINITION: "The application",
      LOG: "Its logs",
      MEMBER: "Its members",
      SUBSCRIPTION: "Its subscriptions and keys",
    },
  },
};

/** What the built-in roles allow, by their IDs. */
export const BUILT_IN: Record<string, string> = {
  "ORGANIZATION:ADMIN": "Everything",
  "ORGANIZATION:USER": "Lists environments, roles and groups; every user has it",
  "ENVIRONMENT:ADMIN": "Everything in the environment",
  "ENVIRONMENT:API_PUBLISHER":
    "Creates APIs and applications, manages shared policy groups, and reads all analytics and logs",
  "ENVIRONMENT:USER": "Creates applications",
  "API:PRIMARY_OWNER": "Everything in the API, also deleting and transferring it",
  "API:OWNER": "Edits and deploys it, and manages its plans, subscriptions and members",
  "API:REVIEWER": "Reads its definition, and accepts or rejects its drafts",
  "API:USER": "Reads its listeners, plans, subscriptions and members",
  "APPLICATION:PRIMARY_OWNER": "Everything in the application",
  "APPLICATION:OWNER": "Everything in the application",
  "APPLICATION:USER": "Reads and subscribes it",
};
