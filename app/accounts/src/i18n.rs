//! The words of the pages and their dialogs.

pub mod objections;

use kit::boot::Lang;
use kit::{say, words};

use crate::Form;

words! {
    /// Strings about users.
    UserWords {
        elsewhere: "Accounts are managed in the cluster console.", "账户在集群控制台中管理。";
        go_on: "Continue", "继续";
        no_users: "No users yet", "还没有用户";
        no_users_text: "Add the first one, and everybody has to sign in to the consoles and the APIs.", "添加第一个用户后，所有人都需要登录才能使用控制台和 API。";
        none_found: "No user matches your filter.", "没有符合筛选条件的用户。";
        find: "Name, group or token", "用户名、应用组或令牌";
        you: "(you)", "（当前用户）";
        missing: "This user does not exist", "该用户不存在";
        missing_text: "The account was removed, or its name is spelt differently.", "账户已被删除，或用户名拼写有误。";
        role: "Role", "角色";
        roles: "What the roles allow", "各角色的权限";
        viewer: "Sees all applications, logs and agents. Changes nothing.", "可查看所有应用、日志和节点，不能做任何更改。";
        deployer: "Sees and changes only the applications and secrets of some groups.", "只能查看和更改指定应用组中的应用和密钥。";
        operator: "May do everything, and manages users, agents and masters.", "拥有全部权限，可管理用户、节点和主节点。";
        balancer: "For the token of a load balancer or name server. Cannot use the consoles.", "供负载均衡器或域名服务器的令牌使用，不能使用控制台。";
        groups: "Groups", "应用组";
        groups_hint: "Such as /shop, /blog. Their subgroups are included.", "例如 /shop, /blog，包括其下的子组。";
        tokens: "Tokens", "令牌";
        about_tokens: "A token lets a script or program act as this user, until the token expires or is revoked.", "脚本或程序可凭令牌以此用户的身份操作，直到令牌过期或被吊销。";
        no_tokens: "No tokens yet", "还没有令牌";
        new_token: "New token", "新令牌";
        copy_now: "Copy this token now. It will not be shown again.", "请立即复制此令牌，之后将无法再次查看。";
        copy_token: "Copy token", "复制令牌";
        try_token: "To try it, put it into the variable EKIDEN_TOKEN and run:", "如需试用，请将其存入环境变量 EKIDEN_TOKEN，然后运行：";
        add: "Add User", "添加用户";
        set_role: "Change Role", "更改角色";
        set_password: "Change Password", "修改密码";
        remove: "Remove User", "删除用户";
        add_token: "Create Token", "创建令牌";
        revoke: "Revoke Token", "吊销令牌";
        added: "The user has been added.", "用户已添加。";
        role_set: "The role has been changed.", "角色已更改。";
        password_set: "The password has been changed.", "密码已修改。";
        removed: "The user has been removed.", "用户已删除。";
        token_added: "The token has been created.", "令牌已创建。";
        revoked: "The token has been revoked.", "令牌已吊销。";
        name_hint: "Letters, digits and . _ @ -", "可使用英文字母、数字和 . _ @ -";
        old_password: "Current password", "当前密码";
        new_password: "New password", "新密码";
        repeat_password: "Repeat the new password", "再次输入新密码";
        password_hint: "At least 8 characters", "至少 8 个字符";
        label: "Label", "名称";
        label_hint: "Says what uses the token, such as ci or lb-1.", "用于说明令牌的用途，例如 ci 或 lb-1。";
        valid_for: "Valid for", "有效期";
        expires: "Expires", "到期时间";
        expired: "Expired", "已过期";
        type_name: "Type the user name to confirm", "请输入用户名以确认";
        first_user: "The first user is an operator, and from then on everybody needs credentials. Scripts, frameworks, load balancers and name servers without any are locked out until you give them a token.", "第一个用户的角色是运维人员，此后所有访问都需要凭据。没有凭据的脚本、框架、负载均衡器和域名服务器将被拒绝，直到为其配置令牌。";
        last_user: "This is the last user. Without it, nobody needs an account to control the cluster.", "这是最后一个用户。删除后，无需账户即可控制本集群。";
        open_cluster: "Open the cluster to everybody", "向所有人开放集群";
        own_role: "This is your own account. Only another operator can give you the role back.", "这是你自己的账户。更改后，只有其他运维人员才能恢复你的角色。";
        own_removal: "This is your own account. You will be signed out.", "这是你自己的账户，删除后你将退出登录。";
    }
}

impl UserWords {
    /// What the role of this name allows.
    pub(crate) fn rights(&self, role: &str) -> &'static str {
        match role {
            "viewer" => self.viewer,
            "deployer" => self.deployer,
            "operator" => self.operator,
            _ => self.balancer,
        }
    }

    pub(crate) fn title(&self, form: Form) -> &'static str {
        self.texts(form).0
    }

    pub(crate) fn done(&self, form: Form) -> &'static str {
        self.texts(form).1
    }

    fn texts(&self, form: Form) -> (&'static str, &'static str) {
        match form {
            Form::Add => (self.add, self.added),
            Form::Role => (self.set_role, self.role_set),
            Form::Password => (self.set_password, self.password_set),
            Form::Remove => (self.remove, self.removed),
            Form::Token => (self.add_token, self.token_added),
            Form::Revoke => (self.revoke, self.revoked),
        }
    }
}

pub(crate) fn days(lang: Lang, days: u64) -> String {
    if days == 1 { say!(lang, "1 day", "1 天") } else { say!(lang, "{days} days", "{days} 天") }
}

/// What a form does to an existing user.
pub(crate) fn effect(lang: Lang, form: Form, name: &str, label: &str) -> Option<String> {
    Some(match form {
        Form::Add => return None,
        Form::Role => say!(
            lang,
            "The new role applies at once to all sessions and tokens of {name}.",
            "新角色将立即对 {name} 的所有会话和令牌生效。"
        ),
        Form::Password => say!(
            lang,
            "This signs {name} out everywhere, also on the command line. Other tokens stay valid.",
            "{name} 的所有会话都将结束，令牌仍然有效。"
        ),
        Form::Remove => say!(
            lang,
            "All sessions and tokens of {name} end at once. Applications keep running.",
            "{name} 的所有会话和令牌将立即失效，应用继续运行。"
        ),
        Form::Token => {
            say!(lang, "The token has all the rights of {name}.", "令牌拥有 {name} 的全部权限。")
        }
        Form::Revoke => say!(
            lang,
            "Whatever uses the token {label} of {name} is locked out at once. This cannot be undone.",
            "使用 {name} 的令牌 {label} 的程序将立即被拒绝，此操作无法撤销。"
        ),
    })
}
