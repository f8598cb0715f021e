//! Requests and responses of `/v2/groups`.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{DeploymentStep, PodStatus, PostedApp};

/// A group with its contents. Members that were not requested are omitted.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Group<A> {
    /// Absolute id; `/` is the root group.
    pub id: String,
    /// Groups that must be running first.
    pub dependencies: Vec<String>,
    /// Time of the last change.
    pub version: String,
    /// Whether what is in the group runs in the role of its name. Omitted if false, because clients written before
    /// roles existed reject groups that contain it.
    #[serde(rename = "enforceRole", skip_serializing_if = "std::ops::Not::not")]
    pub enforce_role: bool,
    /// Apps directly in the group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub apps: Option<Vec<A>>,
    /// Pods directly in the group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pods: Option<Vec<PodStatus>>,
    /// Subgroups directly in the group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub groups: Option<Vec<Self>>,
}

/// Body of `POST`, `PUT` and `PATCH /v2/groups/{id}`. Each list in the request replaces the group's existing list.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedGroup {
    /// Group id, relative to the enclosing group or to the request path. Required in nested groups.
    pub id: Option<String>,
    /// Complete definitions of the apps directly in the group.
    pub apps: Option<Vec<PostedApp>>,
    /// Subgroups directly in the group.
    pub groups: Option<Vec<Self>>,
    /// Apps and groups that must be deployed before this group. Relative ids are resolved against this group's id.
    pub dependencies: Option<Vec<String>>,
    /// Scale factor for all apps, at least 0. Cannot be combined with any member except `id`.
    pub scale_by: Option<f64>,
    /// If the request contains only this field, it names the version to restore. If the request contains other fields
    /// too, this field must match the group's current version.
    pub version: Option<String>,
    /// The definitions or statuses of the pods directly in the group. An empty list leaves them as they are, because clients
    /// that know no pods send one.
    pub pods: Option<Vec<Value>>,
    /// Whether what is in the group runs in the role of its name. Only for a top-level group.
    pub enforce_role: Option<bool>,
}

/// Response to a group update with `dryRun=true`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DryRun {
    /// The steps that the deployment would have.
    pub steps: Vec<DeploymentStep>,
}
