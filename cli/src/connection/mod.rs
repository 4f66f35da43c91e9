//! Finds the cluster of a command, and connects to it.

mod dial;
mod login;

pub(crate) use dial::{Cluster, connect, connect_as, connect_unbounded, error_chain};
pub(crate) use login::{
    Login, default_data_dir, is_dev_the_default, named_context, overriding_variable, remove_login,
    require_one_cluster, resolve, resolve_for_login, resolve_without_token, save_login,
    saved_login, use_default_environment,
};
