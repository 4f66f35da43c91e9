//! Generates an installation by repeating a pattern, so that the smallest one has every case, and a larger one has
//! them in the same proportions.

use std::net::SocketAddr;

use super::{
    id::uuid,
    model::{
        Api, ApiKind, ApiState, Application, Audience, Definition, FUTURE_MS, Generated, Group,
        GroupMember, Key, Listing, Member, Owner, PAST_MS, Page, Plan, Security, Subscription,
        Team, User,
    },
};

/// The users of one department, which has two groups: its developers, and its competitors.
const USERS: usize = 10;
const APIS: usize = 12;
const APPLICATIONS: usize = 16;

/// Numbers of objects. APIs and users are rounded up to a multiple of [`Size::SMALLEST`].
#[derive(Clone, Copy, Debug)]
pub struct Size {
    pub apis: usize,
    pub applications: usize,
    pub users: usize,
}

impl Size {
    /// The size that has each case once.
    pub const SMALLEST: Self = Self {
        apis: APIS,
        applications: APPLICATIONS,
        users: USERS,
    };
}

impl Generated {
    /// Returns the same installation for the same arguments. All of it can be migrated.
    ///
    /// APIs with an even index are v4, and the others v2:
    ///
    /// | Index | Case |
    /// | --- | --- |
    /// | 0, 1 | has an encrypted property and a JWT plan; API 0 also has an mTLS plan |
    /// | 2, 3 | has undeployed edits, which include a keyless plan |
    /// | 4, 5 | is stopped |
    /// | 6, 7 | is private, is owned by a group, and has the name of API 0 or 1 |
    /// | 8, 9 | is unpublished; API 8 was never deployed |
    /// | 10, 11 | has webhooks; is keyless |
    ///
    /// User 0 administers the organisation, user 1 owns the APIs, and user 9 awaits approval. The first
    /// subscriptions of APIs 0 and 1 are in force, and belong to applications 0 and 1.
    #[must_use]
    pub fn new(size: Size, upstream: SocketAddr) -> Self {
        let departments = size.users.div_ceil(USERS).max(1);
        let apis = size.apis.max(1).next_multiple_of(APIS);
        let mut generated = Self {
            users: (0..departments * USERS).map(user).collect(),
            groups: (0..departments).flat_map(groups).collect(),
            apis: (0..apis)
                .map(|index| api(index, index / APIS % departments))
                .collect(),
            applications: Vec::new(),
            has_groovy_flow: false,
            requires_review: false,
            upstream,
            callback_url: format!("http://{upstream}/hook"),
        };
        for _ in 0..size.applications {
            generated.add_application();
        }
        generated
    }

    /// Adds the next application of the pattern. One of its subscriptions varies in state, and the other in its API.
    pub fn add_application(&mut self) {
        let index = self.applications.len();
        let (round, case) = (index / APPLICATIONS, index % APPLICATIONS);
        let application = application(index, round % (self.users.len() / USERS));
        let first_api = round * APIS % self.apis.len();

        let (mut varied, mut plain) = (
            subscription(2 * index, index),
            subscription(2 * index + 1, index),
        );
        vary(&mut varied, case);
        if application.has_shared_key {
            plain.keys.clone_from(&varied.keys);
        }
        self.apis[first_api + case % 4].subscriptions.push(varied);
        let other = &mut self.apis[first_api + 4 + case % 8];
        match other.draft.plans[0].security {
            Security::ApiKey => other.subscriptions.push(plain),
            Security::Push => other.subscriptions.push(Subscription {
                keys: Vec::new(),
                ..plain
            }),
            Security::Keyless | Security::Jwt | Security::Mtls => {}
        }
        if matches!(case, 12 | 13) {
            // The JWT plans and the mTLS plan.
            for (api, plan) in [(0, 5), (1, 5), (0, 6)] {
                self.apis[first_api + api].subscriptions.push(Subscription {
                    id: uuid(&format!("subscription/{api}/{plan}"), index),
                    plan,
                    status: if case == 12 { "ACCEPTED" } else { "PAUSED" },
                    keys: Vec::new(),
                    ..subscription(0, index)
                });
            }
        }
        self.applications.push(application);
    }
}

fn user(index: usize) -> User {
    User {
        id: uuid("user", index),
        name: format!("User{index}"),
        status: if index % USERS == 9 {
            "PENDING"
        } else {
            "ACTIVE"
        },
        source: if index % USERS == 3 {
            "corp"
        } else {
            "gravitee"
        },
        organization_role: if index == 0 { "ADMIN" } else { "USER" },
        environment_role: match index % USERS {
            1 => "API_PUBLISHER",
            8 => "ADMIN",
            _ => "USER",
        },
    }
}

fn groups(department: usize) -> [Group; 2] {
    let member = |offset: usize, api_role, application_role| GroupMember {
        user: department * USERS + offset,
        api_role,
        application_role,
    };
    let developers = vec![
        member(2, "OWNER", "USER"),
        member(3, "USER", "OWNER"),
        member(5, "PRIMARY_OWNER", "USER"),
    ];
    let group = |offset: usize, name: &str, members| Group {
        id: uuid("group", 2 * department + offset),
        name: format!("{name} {department}"),
        members,
    };
    [
        group(0, "Developers", developers),
        group(1, "Competitors", vec![member(4, "USER", "USER")]),
    ]
}

fn api(index: usize, department: usize) -> Api {
    let (id, case) = (uuid("api", index), index % APIS);
    let (first_user, developers, competitors) =
        (department * USERS, 2 * department, 2 * department + 1);
    let definition = |revision| Definition {
        revision,
        has_groovy_step: false,
        has_encrypted_property: case < 2,
        plans: plans(&id, case, competitors),
    };
    let mut api = Api {
        id: id.clone(),
        name: format!("Service {index}"),
        version: "1",
        path: format!("/service-{index}/"),
        created_ms: PAST_MS,
        kind: [ApiKind::V4, ApiKind::V2][index % 2],
        state: ApiState::Started,
        listing: Listing::Public,
        team: Team {
            owner: Some(Owner::User(first_user + 1)),
            members: vec![Member {
                user: first_user + 6,
                role: "AUDITOR",
            }],
            groups: vec![developers],
        },
        draft: definition(2),
        deployments: vec![definition(1), definition(2)],
        is_deployed_by_start: matches!(case, 6 | 9),
        pages: pages(&id, case, competitors),
        subscriptions: Vec::new(),
    };
    match case {
        2 | 3 => {
            api.draft.revision = 3;
            api.draft.plans[4].status = "PUBLISHED";
            // This role adds to the one that the user has through the group.
            api.team.members.push(Member {
                user: first_user + 3,
                role: "REVIEWER",
            });
        }
        4 | 5 => api.state = ApiState::Stopped,
        6 | 7 => {
            api.name = format!("Service {}", index - 6);
            api.version = "2";
            api.created_ms += 1000;
            api.listing = Listing::Private;
            api.team.owner = Some(Owner::Group(developers));
        }
        8 => {
            api.listing = Listing::Unpublished;
            api.state = ApiState::Stopped;
            api.deployments.clear();
        }
        9 => api.listing = Listing::Unpublished,
        10 => api.kind = ApiKind::Webhook,
        _ => {}
    }
    api
}

fn plans(api: &str, case: usize, excluded: usize) -> Vec<Plan> {
    let plan = |name: &'static str, security, status| Plan {
        id: uuid(&format!("{api}/plan/{name}"), 0),
        name,
        security,
        status,
        excluded_groups: Vec::new(),
    };
    let mut plans = match case {
        10 => vec![plan("Push", Security::Push, "PUBLISHED")],
        11 => vec![plan("Free", Security::Keyless, "PUBLISHED")],
        _ => vec![
            plan("Standard", Security::ApiKey, "PUBLISHED"),
            Plan {
                excluded_groups: vec![excluded],
                ..plan("Partners", Security::ApiKey, "PUBLISHED")
            },
            plan("Legacy", Security::ApiKey, "DEPRECATED"),
            plan("Retired", Security::ApiKey, "CLOSED"),
            plan("Free", Security::Keyless, "STAGING"),
        ],
    };
    plans.extend((case < 2).then(|| plan("Tokens", Security::Jwt, "PUBLISHED")));
    plans.extend((case == 0).then(|| plan("Certificates", Security::Mtls, "PUBLISHED")));
    plans
}

fn pages(api: &str, case: usize, excluded: usize) -> Vec<Page> {
    let page = |name: &'static str, audience| Page {
        id: uuid(&format!("{api}/page/{name}"), 0),
        name,
        is_openapi: false,
        audience,
    };
    vec![
        Page {
            is_openapi: case == 0,
            ..page("Reference", Audience::Public)
        },
        page("Notes", Audience::Unpublished),
        page("Prices", Audience::ExceptGroup(excluded)),
        page("Controls", Audience::ApiRole("AUDITOR")),
    ]
}

fn application(index: usize, department: usize) -> Application {
    let (case, first_user) = (index % APPLICATIONS, department * USERS);
    let mut application = Application {
        id: uuid("application", index),
        name: if case < 8 {
            "Default application".to_owned()
        } else {
            format!("Client {index}")
        },
        status: "ACTIVE",
        has_shared_key: matches!(case, 2 | 3 | 5),
        client_id: (case >= 12).then(|| format!("client-{index}")),
        team: Team {
            owner: Some(Owner::User(first_user + case % 8)),
            ..Team::default()
        },
    };
    match case {
        8 => application.team.groups.push(2 * department),
        9 => application.team.members.push(Member {
            user: first_user + 7,
            role: "USER",
        }),
        15 => {
            application.status = "ARCHIVED";
            application.team = Team::default();
        }
        _ => {}
    }
    application
}

fn subscription(index: usize, application: usize) -> Subscription {
    let id = uuid("subscription", index);
    Subscription {
        keys: vec![key(&id, 0)],
        id,
        application,
        plan: 0,
        status: "ACCEPTED",
        starting_ms: PAST_MS,
        ending_ms: None,
    }
}

fn key(subscription: &str, index: usize) -> Key {
    Key {
        id: uuid(subscription, index),
        value: uuid(&format!("{subscription}/secret"), index),
        expires_ms: None,
        is_revoked: false,
        is_paused: false,
    }
}

fn vary(subscription: &mut Subscription, case: usize) {
    let old = key(&subscription.id, 1);
    match case {
        1 => subscription.plan = 1,
        2 => subscription.plan = 2,
        // Pausing or closing a subscription leaves a shared key as it is.
        3 => subscription.status = "PAUSED",
        5 => subscription.status = "CLOSED",
        4 => subscription.keys.push(Key {
            is_revoked: true,
            ..old
        }),
        6 => subscription.keys.push(Key {
            expires_ms: Some(PAST_MS + 1000),
            ..old
        }),
        7 => {
            subscription.ending_ms = Some(FUTURE_MS);
            subscription.keys[0].expires_ms = Some(FUTURE_MS);
        }
        8 => subscription.keys[0].is_revoked = true,
        9 => {
            subscription.status = "PAUSED";
            subscription.keys[0].is_paused = true;
        }
        10 | 11 => {
            subscription.status = if case == 10 { "PENDING" } else { "REJECTED" };
            subscription.keys.clear();
        }
        12 => subscription.starting_ms = FUTURE_MS,
        14 => subscription.ending_ms = Some(PAST_MS + 1000),
        // The plan is closed, or the application is archived.
        13 | 15 => {
            subscription.plan = if case == 13 { 3 } else { 0 };
            subscription.status = "CLOSED";
            subscription.keys[0].is_revoked = true;
        }
        _ => {}
    }
}
