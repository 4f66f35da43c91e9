//! Compiles and runs the `kafka-acl` policy.

use std::sync::Arc;

use tidegate_expression::Condition;
use tidegate_policy::{
    CompileContext, Compiled, ConfigError, KafkaConnection, KafkaNames, KafkaOperation,
    KafkaPolicy, KafkaResource, KafkaStep, Phase, PolicyKind, Unbound,
};

use super::{
    config::{AuthorizationConfig, KafkaAclConfig, Permission},
    rule::{Rule, RuleSource},
};

/// The kind of policy.
#[derive(Debug)]
pub struct KafkaAcl;

impl PolicyKind for KafkaAcl {
    const NAME: &'static str = "kafka-acl";
    const PHASES: &'static [Phase] = &[Phase::Interact];
    const IS_FOR_KAFKA: bool = true;
    type Config = KafkaAclConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let authorizations = config.authorizations.iter().enumerate();
        let authorizations = authorizations
            .map(|(index, authorization)| {
                Authorization::compile(authorization, &format!("authorizations[{index}]"))
            })
            .collect::<Result<_, _>>()?;
        Ok(Compiled::kafka(Lists { authorizations }))
    }
}

/// Rights as configured.
#[derive(Debug)]
struct Lists {
    authorizations: Box<[Authorization]>,
}

#[derive(Debug)]
struct Authorization {
    permission: Permission,
    condition: Condition,
    rules: Box<[RuleSource]>,
}

impl Authorization {
    fn compile(config: &AuthorizationConfig, path: &str) -> Result<Self, ConfigError> {
        let condition = config.condition.as_deref().unwrap_or_default();
        let condition = ConfigError::condition(format!("{path}.condition"), condition)?;
        let permission = config.permission.unwrap_or_default();
        let resources = config.resources.iter().enumerate();
        let rules = resources
            .map(|(index, resource)| {
                let path = format!("{path}.resources[{index}]");
                RuleSource::compile(resource, permission, &path)
            })
            .collect::<Result<_, _>>()?;
        Ok(Self {
            permission,
            condition,
            rules,
        })
    }

    /// Whether it is for a client. If that cannot be said, it allows nothing and denies all the same.
    fn is_for(&self, connection: &KafkaConnection) -> bool {
        self.condition
            .evaluate(connection)
            .unwrap_or(self.permission == Permission::Deny)
    }
}

impl KafkaPolicy for Lists {
    fn bind(&self, connection: &Arc<KafkaConnection>) -> Result<Vec<KafkaStep>, Unbound> {
        let authorizations = self.authorizations.iter();
        let rules = authorizations
            .filter(|authorization| authorization.is_for(connection))
            .flat_map(|authorization| &authorization.rules)
            .map(|rule| rule.bind(connection))
            .collect::<Result<_, _>>()?;
        Ok(vec![KafkaStep::Names(Arc::new(Rights { rules }))])
    }
}

/// The rights of one connection.
#[derive(Debug)]
struct Rights {
    rules: Box<[Arc<Rule>]>,
}

impl Rights {
    fn rules(
        &self,
        permission: Permission,
        resource: KafkaResource,
        operation: KafkaOperation,
    ) -> impl Iterator<Item = &Rule> {
        let rules = self.rules.iter().map(|rule| &**rule);
        rules
            .filter(move |rule| rule.permission == permission && rule.concerns(resource, operation))
    }
}

impl KafkaNames for Rights {
    fn allows(&self, resource: KafkaResource, name: &str, operation: KafkaOperation) -> bool {
        let covers = |rule: &Rule| rule.covers(name);
        self.rules(Permission::Allow, resource, operation)
            .any(covers)
            && !self
                .rules(Permission::Deny, resource, operation)
                .any(covers)
    }

    fn grants(&self, operation: KafkaOperation) -> bool {
        self.allows(KafkaResource::Cluster, "", operation)
    }

    fn allows_some(&self, resource: KafkaResource, operation: KafkaOperation) -> bool {
        self.rules(Permission::Allow, resource, operation)
            .any(|allowed| {
                let mut denied = self.rules(Permission::Deny, resource, operation);
                !denied.any(|denied| denied.covers_all_of(allowed))
            })
    }
}
