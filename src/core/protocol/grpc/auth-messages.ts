/** The messages that manage etcd's users and roles. messages.ts explains the notation. */

const header = [1, 'ResponseHeader'] as const;
const name = [1, 'string'] as const;
const password = [2, 'string'] as const;

export const AUTH_MESSAGES = {
  AuthEnableRequest: {},
  AuthEnableResponse: { header },
  AuthDisableRequest: {},
  AuthDisableResponse: { header },

  UserAddOptions: { noPassword: [1, 'bool'] },
  UserAddRequest: {
    name,
    password,
    options: [3, 'UserAddOptions'],
    hashedPassword: [4, 'string', 'hashedPassword'],
  },
  UserAddResponse: { header },
  UserGetRequest: { name },
  UserGetResponse: { header, roles: [2, 'string[]'] },
  UserListRequest: {},
  UserListResponse: { header, users: [2, 'string[]'] },
  UserDeleteRequest: { name },
  UserDeleteResponse: { header },
  UserChangePasswordRequest: { name, password, hashedPassword: [3, 'string', 'hashedPassword'] },
  UserChangePasswordResponse: { header },
  UserGrantRoleRequest: { user: name, role: [2, 'string'] },
  UserGrantRoleResponse: { header },
  UserRevokeRoleRequest: { name, role: [2, 'string'] },
  UserRevokeRoleResponse: { header },

  Permission: {
    permType: [1, 'PermissionType', 'permType'],
    key: [2, 'bytes'],
    rangeEnd: [3, 'bytes'],
  },
  RoleAddRequest: { name },
  RoleAddResponse: { header },
  RoleGetRequest: { role: name },
  RoleGetResponse: { header, perm: [2, 'Permission[]'] },
  RoleListRequest: {},
  RoleListResponse: { header, roles: [2, 'string[]'] },
  RoleDeleteRequest: { role: name },
  RoleDeleteResponse: { header },
  RoleGrantPermissionRequest: { name, perm: [2, 'Permission'] },
  RoleGrantPermissionResponse: { header },
  RoleRevokePermissionRequest: { role: name, key: [2, 'bytes'], rangeEnd: [3, 'bytes'] },
  RoleRevokePermissionResponse: { header },
} as const;
