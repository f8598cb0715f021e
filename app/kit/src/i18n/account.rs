//! Strings about signing in and roles.

use wire::accounts::Role;

use crate::words;

words! {
    /// Strings about signing in and roles.
    AccountWords {
        sign_in: "Sign in", "登录";
        sign_out: "Sign out", "退出登录";
        account: "Account", "账户";
        name: "User name", "用户名";
        password: "Password", "密码";
        help: "Ask an operator of this cluster if you need an account or a new password.", "如需账户或新密码，请联系本集群的运维人员。";
        wrong: "The user name or password is wrong.", "用户名或密码错误。";
        throttled: "Too many wrong passwords. Wait a minute, then try again.", "密码错误次数过多，请一分钟后重试。";
        unavailable: "The cluster cannot sign you in right now. Try again shortly.", "集群暂时无法处理登录，请稍后重试。";
        unsaved: "Your session had ended, so nothing was changed. Sign in and submit the form again.", "会话已结束，因此未做任何更改。请登录后重新提交表单。";
        not_for_balancers: "That account is for a load balancer, and cannot use the consoles. Sign in with another.", "该账户供负载均衡器使用，不能访问控制台。请使用其他账户登录。";
        ended: "Your session has ended.", "会话已结束。";
        keep_input: "Your session has ended. Keep this tab open so that you do not lose your input.", "会话已结束。请不要关闭此标签页，以免丢失已输入的内容。";
        in_new_tab: "Sign in from a new tab", "在新标签页中登录";
        viewer: "Viewer", "只读用户";
        deployer: "Deployer", "部署人员";
        operator: "Operator", "运维人员";
        balancer: "Balancer", "负载均衡器";
        users: "Users", "用户";
        own_page: "Password and tokens", "密码和令牌";
        add_first: "Add a user…", "添加用户…";
        first_added: "The cluster now requires credentials. Sign in as the user that you have added.", "集群已启用登录，请使用刚添加的用户登录。";
        password_changed: "Your password has been changed. Sign in with the new one.", "密码已修改，请使用新密码登录。";
        forbidden: "You do not have permission for this. Ask an operator of this cluster.", "你没有此权限，请联系本集群的运维人员。";
        refused: "This page cannot be shown", "无法显示此页面";
    }
}

impl AccountWords {
    /// The word for the role of this name.
    pub fn role(&self, name: &str) -> &'static str {
        match name {
            "viewer" => self.viewer,
            "deployer" => self.deployer,
            "operator" => self.operator,
            _ => self.balancer,
        }
    }

    /// "Deployer · /shop, /blog".
    pub fn role_with_groups(&self, role: &Role) -> String {
        match role.groups() {
            [] => self.role(role.name()).to_owned(),
            groups => format!("{} · {}", self.role(role.name()), groups.join(", ")),
        }
    }
}
