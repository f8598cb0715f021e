//! Components that more than one page uses. They take plain props and never load data.

mod account;
mod bars;
mod command;
mod copy;
mod dialog;
mod form_fields;
mod frame;
mod icon;
mod keys;
mod labels;
mod list;
mod masters;
mod menus;
mod modal;
mod not_found;
mod notice;
mod outage;
mod palette;
mod preferences;
mod status;
mod time;
mod title;
mod toast;

pub use account::NoAuthNotice;
pub use bars::ResourceBar;
pub use command::Command;
pub use copy::CopyButton;
pub use dialog::{Dialog, focus_on, keep_unsaved, return_focus};
pub use form_fields::FormFields;
pub use frame::{Crumb, Crumbs, Frame, Mark};
pub use icon::Icon;
pub use labels::labels;
pub use list::{Find, ListLinks, Pager, SortHead, StateChips};
pub use masters::Masters;
pub use modal::Modal;
pub use not_found::NotFound;
#[cfg(feature = "ssr")]
pub use not_found::set_response_status;
pub use notice::{HomeLink, reason};
pub use notice::{NoData, Skeleton, StaleNotice, log_warning};
pub use preferences::{LangToggle, ThemeToggle};
pub use status::{Health, Status, TaskStatus, Tone, tone_of_task};
pub use time::{TimeAgo, Times};
pub use title::PageTitle;
pub use toast::{ToastHost, Toasts};
