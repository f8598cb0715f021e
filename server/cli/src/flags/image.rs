//! Flags of `ekiden image`, and those of `ekiden deploy` that concern images.

use clap::{Args, Subcommand};
use model::PathId;
use model::content::ImageName;

use super::Format;

#[derive(Debug, Subcommand)]
pub enum ImageCommand {
    /// Shows the images that the cluster keeps, and what uses them.
    #[command(alias = "ls")]
    List {
        /// Shows only those of this group.
        #[arg(value_name = "GROUP", default_value = "/", value_parser = PathId::parse)]
        within: PathId,
        #[command(flatten)]
        format: Format,
    },
    /// Uploads an image of your `docker`, and prints the name by which definitions of its group use it.
    Push {
        /// Its name on this machine.
        image: String,
        /// Its group, name and tag in the cluster, such as `shop/tool:1.0`. By default IMAGE without its registry.
        #[arg(value_parser = ImageName::parse)]
        name: Option<ImageName>,
    },
    /// Removes the name of a pushed image.
    #[command(alias = "rm")]
    Remove {
        /// Such as `shop/tool:1.0`.
        #[arg(value_parser = ImageName::parse)]
        name: ImageName,
    },
}

// Not a doc comment, because clap would show it as the command's help.
#[derive(Debug, Clone, Copy, Args)]
pub struct ImageFlags {
    /// Builds all that has `build`, even if a registry has its `image`.
    #[arg(long)]
    pub build: bool,
    /// Builds likewise, and pushes each image to its registry instead of the cluster.
    #[arg(long)]
    pub push: bool,
    /// Asks the registries again what the tags mean.
    #[arg(long)]
    pub pull: bool,
}
